import { Alert, Skeleton } from '@backstage/ui';
import { PORTAL_FORBIDDEN, type Problem, type ProblemDocument, UNREACHABLE } from '@skein/backstage-plugin-common';
import type { ReactNode } from 'react';
import type { Loaded } from '../api/hooks';
import { DiffLines } from '../plan/Diff';
import { sentence } from './format';
import { Prose } from './layout';

/** Warnings that must be read before anything else. */
export function Warnings({ warnings = [] }: { warnings?: string[] }): JSX.Element {
  return (
    <>
      {warnings.map(warning => (
        <Alert key={warning} icon status="warning" title="Warning" description={<Prose>{warning}</Prose>} />
      ))}
    </>
  );
}

/** What stopped a migration. */
export function ProblemAlert({ problem, title }: { problem: Problem; title?: string }): JSX.Element {
  return (
    <Alert
      icon
      status={problem.code === 'BY_REQUEST' ? 'info' : 'danger'}
      title={title ? `${title}: ${problem.code}` : problem.code}
      style={{ overflowWrap: 'anywhere' }}
      description={
        <>
          <div>
            <strong>Cause:</strong> {problem.what}: <Prose>{sentence(problem.why)}</Prose>
          </div>
          <div>
            <strong>What to do:</strong> <Prose>{sentence(problem.next)}</Prose>
          </div>
        </>
      }
    />
  );
}

function titleOf({ code, status }: ProblemDocument): string {
  if (code === UNREACHABLE) return 'Skein is not reachable';
  if (code === PORTAL_FORBIDDEN) return 'The portal does not allow this';
  return `${status >= 500 ? 'Skein could not do this' : 'Skein refused this'}: ${code}`;
}

/** Why a request failed. */
export function RequestAlert({ problem, stale }: { problem?: ProblemDocument; stale?: boolean }): JSX.Element | null {
  if (!problem) return null;
  return (
    <Alert
      icon
      role="alert"
      status={problem.status >= 500 ? 'warning' : 'danger'}
      title={titleOf(problem)}
      description={
        <>
          <div>
            <strong>Cause:</strong> {problem.title}: {sentence(problem.detail)}
          </div>
          {problem.conflict && (
            <DiffLines label="Changes since your edit began" lines={problem.conflict.changes.lines} />
          )}
          {problem.errors?.map(({ path, message, hint }) => (
            <div key={path + message}>
              <code>{path}</code>: {sentence(message)} {hint}
            </div>
          ))}
          <div>
            <strong>What to do:</strong> <Prose>{sentence(problem.next)}</Prose>
          </div>
          {stale && <div>What you see below is from before. It updates when Skein is back.</div>}
        </>
      }
    />
  );
}

/** A placeholder, the problem, or the value. */
export function Await<T>({
  loaded: { value, problem },
  children,
}: {
  loaded: Loaded<T>;
  children: (value: T) => ReactNode;
}): JSX.Element {
  if (value === undefined && !problem) return <Skeleton role="status" aria-label="Loading" width="100%" height={80} />;
  return (
    <>
      <RequestAlert problem={problem} stale={value !== undefined} />
      {value !== undefined && children(value)}
    </>
  );
}
