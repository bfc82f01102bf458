import { Link } from '@backstage/ui';

/** A link to a page of a forge. Any other scheme than HTTP could run a script, so such an address stays text. */
export function WebLink({ url, children }: { url: string; children: string }): JSX.Element {
  return /^https?:\/\//.test(url) ? <Link href={url}>{children}</Link> : <>{children}</>;
}

/** The beginning of a commit's id, as long as the node's sentences have it. */
export function Commit({ id }: { id: string }): JSX.Element {
  return <code title={id}>{id.slice(0, 12)}</code>;
}
