import { ProxiedSignInPage } from '@backstage/core-components';
import { createFrontendModule } from '@backstage/frontend-plugin-api';
import { SignInPageBlueprint, type SignInPageProps } from '@backstage/plugin-app-react';
import { Button, Flex, Text } from '@backstage/ui';
import { useState } from 'react';

const PEOPLE = {
  olga: 'data owner',
  paul: 'approver',
  vera: 'viewer of all teams',
  ivan: 'intern',
  nora: 'in no team',
};

/** For trying only: each tab of the browser chooses a person of `examples/org.yaml`, without a password. */
function SignIn(props: SignInPageProps): JSX.Element {
  const [person, setPerson] = useState(sessionStorage.getItem('person'));
  if (person) return <ProxiedSignInPage {...props} provider="example" headers={{ 'x-person': person }} />;
  return (
    <Flex direction="column" align="center" p="10">
      <Text as="h1" variant="title-medium">
        Who are you in this tab?
      </Text>
      {Object.entries(PEOPLE).map(([name, role]) => (
        <Button
          key={name}
          variant="secondary"
          onPress={() => {
            sessionStorage.setItem('person', name);
            setPerson(name);
          }}
        >
          {name}, {role}
        </Button>
      ))}
    </Flex>
  );
}

export const signInModule = createFrontendModule({
  pluginId: 'app',
  extensions: [SignInPageBlueprint.make({ params: { loader: async () => SignIn } })],
});
