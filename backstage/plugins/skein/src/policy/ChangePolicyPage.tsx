import { useRouteRef } from '@backstage/core-plugin-api';
import { Container, Header, Text } from '@backstage/ui';
import { baseVersionOf, type PolicyDetail, withQuery } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useParams } from 'react-router-dom';
import { stringify } from 'yaml';
import { useRead } from '../api/hooks';
import { withNames } from '../parts/format';
import { Section, Stack } from '../parts/layout';
import { Await } from '../parts/problems';
import { rootRouteRef } from '../routes';
import { Review } from './Review';
import { YamlField } from './YamlField';

export function ChangePolicyPage(): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const { policy = '' } = useParams();
  const loaded = useRead<PolicyDetail>(`/policies/${encodeURIComponent(policy)}?current=true`);
  return (
    <>
      <Header
        title={`Change policy ${policy}`}
        tags={[{ label: 'Its migrations', href: withQuery(root, { policy }) }]}
      />
      <Container>
        <Stack>
          <Await loaded={loaded}>{detail => <PolicyEditor detail={detail} />}</Await>
        </Stack>
      </Container>
    </>
  );
}

/** The base is kept beside the YAML, so that a document which is pasted over it is protected too. */
export function PolicyEditor({ detail }: { detail: PolicyDetail }): JSX.Element {
  const [yaml, setYaml] = useState(stringify(detail.document));
  const version = baseVersionOf(detail);
  const { pending } = detail;
  return (
    <>
      <Section title="Policy">
        {pending && (
          <Text as="p">
            You are changing version {version} by {pending.authors.map(withNames).join(', ')}, which waits for an
            approval. Version {pending.replaces} is in force.
          </Text>
        )}
        <YamlField value={yaml} onChange={setYaml} />
      </Section>
      <Review policy={yaml} missing={[]} base={{ policy: detail.row.name, version, onMerge: setYaml }} />
    </>
  );
}
