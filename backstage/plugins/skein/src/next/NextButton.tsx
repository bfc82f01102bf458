import { useRouteRef } from '@backstage/core-plugin-api';
import { Button, ButtonLink, Text } from '@backstage/ui';
import type { NextStep } from '@skein/backstage-plugin-common';
import { useState } from 'react';
import { useRights } from '../api/rights';
import { ApproveCutover } from '../lifecycle/ApproveCutover';
import { Confirm } from '../lifecycle/Confirm';
import { CutoverRequest } from '../lifecycle/CutoverRequest';
import { LateCopy } from '../lifecycle/LateCopy';
import { RetirementChecks } from '../lifecycle/RetirementChecks';
import { ConfirmWriters } from '../lifecycle/ScannedCode';
import { Prose } from '../parts/layout';
import { rootRouteRef } from '../routes';
import { pageOf, requestOf } from './kinds';

export type NextStepProps = { step: NextStep; team: string; currentPage?: string };

/** The primary button of a page. It never links to `currentPage`. */
export function NextButton({ step, team, currentPage }: NextStepProps): JSX.Element {
  const root = useRouteRef(rootRouteRef)();
  const mayAct = useRights().may(step.kind === 'approveCutover' ? 'approve' : 'resume', team);
  // The page is live, and an open dialog must not turn into the question of a later step.
  const [asked, setAsked] = useState<NextStep>();
  const page = pageOf(step);
  return (
    <>
      {page && page !== currentPage && <ButtonLink href={`${root}/${page}`}>{step.label}</ButtonLink>}
      {mayAct && requestOf(step) && <Button onPress={() => setAsked(step)}>{step.label}</Button>}
      {asked && <StepDialog step={asked} onClose={() => setAsked(undefined)} />}
    </>
  );
}

function StepDialog({ step, onClose }: { step: NextStep; onClose: () => void }): JSX.Element | null {
  const request = requestOf(step);
  if (!request) return null;
  const effect = (
    <Text as="p">
      <Prose>{step.confirmation ?? step.summary}</Prose>
    </Text>
  );
  if (step.kind === 'cutOver')
    return (
      <CutoverRequest migrations={step.migrations ?? []} onClose={onClose}>
        {effect}
      </CutoverRequest>
    );
  if (step.kind === 'copyLate')
    return (
      <LateCopy migrations={step.migrations ?? []} onClose={onClose}>
        {effect}
      </LateCopy>
    );
  if (step.kind === 'approveCutover' && step.cutover)
    return (
      <ApproveCutover number={step.cutover} verb={step.label} onClose={onClose}>
        {effect}
      </ApproveCutover>
    );
  if (step.kind === 'confirmWriters' && step.cutover)
    return (
      <ConfirmWriters number={step.cutover} verb={step.label} onClose={onClose}>
        {effect}
      </ConfirmWriters>
    );
  return (
    <Confirm verb={step.label} {...request} onClose={onClose}>
      {effect}
      {step.kind === 'retire' && <RetirementChecks migrations={step.migrations ?? []} />}
    </Confirm>
  );
}
