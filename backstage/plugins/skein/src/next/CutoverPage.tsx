import { useRouteRef } from '@backstage/core-plugin-api';
import { Container, Header } from '@backstage/ui';
import { type CutoverView, withQuery } from '@skein/backstage-plugin-common';
import { useParams } from 'react-router-dom';
import { useRead } from '../api/hooks';
import { CutoverProgress } from '../lifecycle/CutoverProgress';
import { Section } from '../parts/layout';
import { Await } from '../parts/problems';
import { rootRouteRef } from '../routes';
import { NextStepBox } from './NextStepBox';

export function CutoverPage(): JSX.Element {
  const number = Number(useParams().number);
  const root = useRouteRef(rootRouteRef)();
  const page = `cutovers/${number}`;
  const loaded = useRead<CutoverView>(`/${page}`, { live: true });
  const list = withQuery(root, { policy: loaded.value?.policy });
  return (
    <>
      <Header title={`Cut-over ${number}`} tags={[{ label: 'Tables of the policy', href: list }]} />
      <Container>
        <Await loaded={loaded}>
          {cutover => (
            <Section title="Status">
              {cutover.next && <NextStepBox step={cutover.next} team={cutover.team} currentPage={page} />}
              <CutoverProgress cutover={cutover} offered={cutover.next?.kind} />
            </Section>
          )}
        </Await>
      </Container>
    </>
  );
}
