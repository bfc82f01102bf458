import { Route, Routes } from 'react-router-dom';
import { MigrationsPage } from './list/MigrationsPage';
import { MigrationPage } from './migration/MigrationPage';
import { NewPolicyPage } from './policy/NewPolicyPage';

export function Router(): JSX.Element {
  return (
    <main data-skein>
      <Routes>
        <Route index element={<MigrationsPage />} />
        <Route path="new" element={<NewPolicyPage />} />
        <Route path=":id" element={<MigrationPage />} />
      </Routes>
    </main>
  );
}
