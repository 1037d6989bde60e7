import { readHost } from '../../../api/swarm/http/http-values.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import { LIFETIME_MAX_MS, previewSlug } from '../../../api/swarm/labels/preview.ts'
import { parseDurationWithDaysNs } from '../../../base/duration.ts'
import { ShoalError } from '../../../base/errors.ts'
import { text, type FlagValues } from '../../../cli/command/flag.ts'

const LIFETIME_DEFAULT = '3d'

export const PREVIEW_FLAGS = {
  preview: text('Deploy a separate copy of the stack under this name, which is removed when it expires', {
    value: 'name',
  }),
  expires: text(`Remove the preview after this time, such as 12h (default ${LIFETIME_DEFAULT})`, { value: 'duration' }),
  'preview-domain': text("Give the preview host names in this domain (default: that of the cluster's wildcard)", {
    value: 'domain',
  }),
}

export interface PreviewOptions {
  readonly name: string
  readonly slug: string
  readonly lifetimeSeconds: number
  readonly domain: string | undefined
}

/**
 * Parses the preview flags; undefined without `--preview`. An empty name is rejected, because a CI job with an unset
 * variable must not deploy production.
 * @throws ShoalError `bad-flag`, `bad-preview`
 */
export function readPreviewFlags(flags: FlagValues<typeof PREVIEW_FLAGS>): PreviewOptions | undefined {
  const { preview, expires, 'preview-domain': domain } = flags
  if (preview === undefined) {
    if (expires === undefined && domain === undefined) return undefined
    throw badFlag(`${expires === undefined ? '--preview-domain' : '--expires'} is for previews: add --preview NAME`)
  }
  const lifetimeSeconds = Math.round((parseDurationWithDaysNs(expires?.trim() ?? LIFETIME_DEFAULT) ?? 0) / 1e9)
  if (lifetimeSeconds < 1 || lifetimeSeconds * 1_000 > LIFETIME_MAX_MS)
    throw badFlag(
      `--expires ${expires}: give a time between 1s and ${LIFETIME_MAX_MS / 86_400_000}d, such as 12h or 3d`,
    )
  const name = preview.trim()
  // Catches `--preview $BRANCH --expires=3d` with $BRANCH unset.
  if (name.startsWith('-')) throw badFlag(`--preview needs a name, and got ${name}; is the variable with it set?`)
  return {
    name,
    slug: previewSlug(name),
    lifetimeSeconds,
    domain: domain === undefined ? undefined : parsePreviewDomain(domain),
  }
}

function parsePreviewDomain(given: string): string {
  const value = given.trim().replace(/^\*?\./, '')
  const read = orReason(() => ({ domain: readHost({ name: '', value }, value) }))
  if (typeof read === 'string') throw badFlag(`--preview-domain ${given}: give a domain such as preview.example.com`)
  return read.domain
}

function badFlag(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-flag', message)
}
