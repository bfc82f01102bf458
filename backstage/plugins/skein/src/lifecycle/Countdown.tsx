import type { CutoverView } from '@skein/backstage-plugin-common';
import { useEffect, useState } from 'react';
import { clock } from '../parts/format';
import { Facts } from '../parts/layout';

/** The node's time, which keeps running between its answers. The browser's clock may be wrong. */
function useNodeTime(reported: number): number {
  const [now, setNow] = useState(reported);
  useEffect(() => {
    const receivedAt = performance.now();
    setNow(reported);
    const timer = window.setInterval(() => setNow(reported + performance.now() - receivedAt), 1000);
    return () => window.clearInterval(timer);
  }, [reported]);
  return now;
}

export function Countdown({ cutover }: { cutover: CutoverView }): JSX.Element | null {
  const now = useNodeTime(cutover.now);
  const { stoppedAt, quietUntil, timeoutAt } = cutover;
  if (!stoppedAt && !quietUntil && !timeoutAt) return null;
  return (
    <Facts
      facts={{
        'Quiet time left': quietUntil && <strong role="timer">{clock(quietUntil - now)}</strong>,
        'Writers have waited': stoppedAt && clock(now - stoppedAt),
        'Skein gives up in': timeoutAt && clock(timeoutAt - now),
      }}
    />
  );
}
