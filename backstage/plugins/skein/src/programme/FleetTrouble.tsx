// Why the fleet is not healthy, in the same words as `skein status`.
import { Alert } from '@backstage/ui';
import type { Status } from '@skein/backstage-plugin-common';
import { useRead } from '../api/hooks';

export function FleetTrouble(): JSX.Element | null {
  const trouble = useRead<Status>('/status', { live: true }).value?.trouble;
  return trouble ? <Alert icon status="warning" title="Skein's fleet needs attention" description={trouble} /> : null;
}
