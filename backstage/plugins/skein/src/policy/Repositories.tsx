import { counted, type RepositoryView } from '@skein/backstage-plugin-common';
import { type Loaded, useRead } from '../api/hooks';
import { Rows } from '../parts/layout';
import { Commit, WebLink } from '../parts/links';
import { ProblemAlert, RequestAlert } from '../parts/problems';

/** The repositories that the fleet follows for a policy. The list is empty if the policy names none. */
export function useRepositories(policy: string): Loaded<RepositoryView[]> {
  return useRead(`/policies/${encodeURIComponent(policy)}/repositories`, { live: true });
}

function stateOf({ problem, isCurrent, questions }: RepositoryView): JSX.Element | string {
  if (problem) return <ProblemAlert problem={problem} />;
  if (!isCurrent) return 'Waits for a scan';
  return questions.length > 0 ? `${counted(questions.length, 'question')} in the inbox` : 'Scanned';
}

export function RepositoryRows({ title, followed }: { title: string; followed: RepositoryView[] }): JSX.Element | null {
  if (followed.length === 0) return null;
  return (
    <Rows
      title={title}
      heads={['Repository', 'Commit', 'Pull request', 'State']}
      rows={followed.map(one => [
        one.name,
        one.commit && <Commit id={one.commit} />,
        one.pullRequest && <WebLink url={one.pullRequest.url}>{one.pullRequest.state}</WebLink>,
        stateOf(one),
      ])}
    />
  );
}

export function Repositories({ policy }: { policy: string }): JSX.Element {
  const { value = [], problem } = useRepositories(policy);
  return (
    <>
      <RequestAlert problem={problem} />
      <RepositoryRows title="Repositories" followed={value} />
    </>
  );
}
