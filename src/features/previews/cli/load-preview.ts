import type { PreviewJson } from '../model.ts'
import type { LoadOptions } from '../../../compose/load/load-stack.ts'
import type { StackModel } from '../../../compose/model.ts'
import { previewFiles } from './compose/preview-files.ts'
import { previewModel, type PreviewModel } from './compose/preview-model.ts'
import { previewVariables } from './compose/preview-variables.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import type { FlagValues } from '../../../cli/command/flag.ts'
import { readWildcards, reservePreview } from './preview-api.ts'
import { readPreviewFlags, type PREVIEW_FLAGS, type PreviewWish } from './preview-flags.ts'

export interface LoadedStack {
  readonly stack: string
  readonly model: StackModel
}

/** Loads the project with changed options, and prints nothing. */
export type LoadProject<T extends LoadedStack> = (adjust: (options: LoadOptions) => LoadOptions) => Promise<T>

/**
 * Loads the project, with `--preview` as a preview of it. Then the cluster has the preview's record, unless this is a
 * dry run, and the model's warnings say what differs from production.
 * @throws ShoalError `bad-flag`, `bad-stack-file`, `managers-outdated`, and the refusals of the managers
 */
export async function loadMaybePreview<T extends LoadedStack>(
  context: CliContext,
  flags: FlagValues<typeof PREVIEW_FLAGS>,
  load: LoadProject<T>,
  { isDryRun = false } = {},
): Promise<T> {
  const wish = readPreviewFlags(flags)
  if (wish === undefined) return load(options => options)
  const domains = { given: wish.domain, wildcards: await readWildcards(context) }
  // The draft gives the host names for the variables. It is refused before any secret is read or command is run.
  const draft = await loadWith(load, previewVariables(wish.slug), { omitsData: true })
  const plan = { of: draft.loaded.stack, slug: wish.slug, file: draft.file, domains }
  const drafted = previewModel(draft.loaded.model, plan)
  const { loaded, notes } = await loadWith(load, previewVariables(wish.slug, drafted), {})
  const request = { Of: plan.of, Name: wish.name, Lifetime: wish.lifetimeSeconds }
  const preview = await reservePreview(context, request, isDryRun)
  const ownHosts = [...drafted.hosts.values()].flat().map(({ host }) => host)
  const made = previewModel(loaded.model, { ...plan, id: preview.ID || undefined, ownHosts })
  const warnings = [...made.model.warnings, ...notes, ...hostNotes(made, wish), expiryNote(preview)]
  return { ...loaded, stack: made.stack, model: { ...made.model, warnings } }
}

async function loadWith<T extends LoadedStack>(
  load: LoadProject<T>,
  variables: Readonly<Record<string, string>>,
  more: Pick<LoadOptions, 'omitsData'>,
): Promise<{ readonly loaded: T; readonly file: string; readonly notes: readonly string[] }> {
  let found = { file: '', notes: [] as readonly string[] }
  const loaded = await load(given => {
    const { options, notes } = previewFiles(given)
    found = { file: options.previewFile, notes }
    return { ...options, ...more, environment: { ...options.environment, ...variables } }
  })
  return { loaded, ...found }
}

function hostNotes({ hosts, plainServices }: PreviewModel, { domain }: PreviewWish): readonly string[] {
  if (hosts.size === 0) return ['Preview: no service has a host name']
  const secured = [...hosts].flatMap(([service, own]) => (plainServices.includes(service) ? [] : own))
  const bare = [...new Set(secured.flatMap(({ host, wildcard }) => ((wildcard?.tls ?? 'off') === 'off' ? host : [])))]
  const remedy = domain === undefined ? '; --preview-domain chooses the domain of one' : ''
  return bare.length === 0 ? [] : [`Preview: no wildcard certificate covers ${bare.join(', ')}${remedy}`]
}

function expiryNote({ Stack, ExpiresAt }: PreviewJson): string {
  const time = new Date(ExpiresAt).toISOString().slice(0, 16).replace('T', ' ')
  return `Preview: the stack ${Stack} is removed with its data at ${time} UTC`
}
