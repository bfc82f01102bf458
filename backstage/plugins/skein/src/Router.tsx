import { Route, Routes } from 'react-router-dom';
import { ProposalPage, ProposalsPage } from './agent/Proposals';
import { MigrationsPage } from './list/MigrationsPage';
import { MigrationPage } from './migration/MigrationPage';
import { CutoverPage } from './next/CutoverPage';
import { ApprovalsPage } from './plan/ApprovalsPage';
import { ChangePolicyPage } from './policy/ChangePolicyPage';
import { NewPolicyPage } from './policy/NewPolicyPage';
import { InboxPage } from './programme/Inbox';
import { ReportsPage } from './reports/ReportsPage';

export function Router(): JSX.Element {
  return (
    <main data-skein>
      <Routes>
        <Route index element={<MigrationsPage />} />
        <Route path="inbox" element={<InboxPage />} />
        <Route path="approvals/:policy" element={<ApprovalsPage />} />
        <Route path="cutovers/:number" element={<CutoverPage />} />
        <Route path="new" element={<NewPolicyPage />} />
        <Route path="policies/:policy/change" element={<ChangePolicyPage />} />
        <Route path="proposals" element={<ProposalsPage />} />
        <Route path="proposals/:number" element={<ProposalPage />} />
        <Route path="reports" element={<ReportsPage />} />
        <Route path=":id" element={<MigrationPage />} />
      </Routes>
    </main>
  );
}
