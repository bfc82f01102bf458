import { discoveryApiRef, fetchApiRef } from '@backstage/core-plugin-api';
import { mockApis, renderInTestApp, TestApiProvider } from '@backstage/test-utils';
import { fireEvent, screen } from '@testing-library/react';
import { Downloads } from './Downloads';

const NOT_FOUND = { status: 404, code: 'NOT_FOUND', title: 'the path', detail: 'there is none', next: 'check it' };

async function fetch(): Promise<Response> {
  return { ok: false, json: async () => NOT_FOUND } as Response;
}

it('says why a download failed', async () => {
  await renderInTestApp(
    <TestApiProvider
      apis={[
        [discoveryApiRef, mockApis.discovery()],
        [fetchApiRef, { fetch }],
      ]}
    >
      <Downloads files={[{ label: 'Download', path: '/nothing', name: 'nothing.csv' }]} />
    </TestApiProvider>,
  );
  fireEvent.click(screen.getByText('Download'));
  expect(await screen.findByText('Skein refused this: NOT_FOUND')).toBeTruthy();
}, 60_000);
