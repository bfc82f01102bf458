import { Text } from '@backstage/ui';
import type { Retirement } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';
import { Await } from '../parts/problems';

/** The checks of each table take dozens of requests to the store and the catalog. */
const MAX_CHECKED = 10;

function Findings({ heading, lines }: { heading: string; lines?: string[] }): JSX.Element | null {
  if (!lines?.length) return null;
  return (
    <section aria-label={heading}>
      <Text as="p" weight="bold">
        {heading}
      </Text>
      <ul>
        {lines.map(line => (
          <li key={line}>{line}</li>
        ))}
      </ul>
    </section>
  );
}

export function RetirementFindings({ source }: { source: Retirement }): JSX.Element {
  return (
    <>
      <Findings heading="No removal is advised" lines={source.withheld} />
      <Findings heading="Only in the source" lines={source.onlyInSource} />
      <Findings heading="Consumers that have not moved" lines={source.unmovedConsumers} />
      <Findings heading="Recent readers" lines={source.recentReaders} />
      <Findings heading="Notes" lines={source.notes} />
    </>
  );
}

function Checked({ id }: { id: string }): JSX.Element {
  return (
    <Await loaded={useRead<Retirement>(`/migrations/${id}/retirement`)}>
      {source => (
        <>
          <Text as="p">Checks of {source.dataset}:</Text>
          <RetirementFindings source={source} />
        </>
      )}
    </Await>
  );
}

/** The findings that a person reads before a retirement. */
export function RetirementChecks({ migrations }: { migrations: string[] }): JSX.Element {
  return (
    <>
      {migrations.slice(0, MAX_CHECKED).map(id => (
        <Checked key={id} id={id} />
      ))}
      {migrations.length > MAX_CHECKED && (
        <Text as="p">
          These are the checks of {MAX_CHECKED} tables only. <code>skein retire --dry-run</code> shows those of all.
        </Text>
      )}
    </>
  );
}
