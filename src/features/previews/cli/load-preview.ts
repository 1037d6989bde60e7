import { basename, join, resolve } from 'node:path'
import type { CliContext } from '../../../cli/cli-context.ts'
import type { FlagValues } from '../../../cli/command/flag.ts'
import { projectFolder, type LoadOptions } from '../../../compose/load/load-stack.ts'
import { previewEnvFile } from '../../../compose/load/preview-env.ts'
import { TextFiles } from '../../../compose/load/text-files.ts'
import type { StackModel } from '../../../compose/model.ts'
import type { PreviewJson } from '../model.ts'
import { previewModel, type PreviewModel } from './compose/preview-model.ts'
import { fetchWildcardHosts, reservePreview } from './preview-api.ts'
import { readPreviewFlags, type PREVIEW_FLAGS, type PreviewOptions } from './preview-flags.ts'

const OVERRIDE_FILE_NAMES = ['compose', 'docker-compose'].flatMap(name => [
  `${name}.preview.yaml`,
  `${name}.preview.yml`,
])

interface LoadedStack {
  readonly stack: string
  readonly model: StackModel
}

/** Loads the project with changed options, and prints nothing. */
type LoadProject<T extends LoadedStack> = (adjust: (options: LoadOptions) => LoadOptions) => Promise<T>

/**
 * Loads the Compose project. With `--preview`, rewrites it into a preview and reserves that in the cluster, except in
 * a dry run. The model's warnings then say what differs from production.
 * @throws ShoalError `bad-flag`, `bad-stack-file`, `managers-outdated`, and errors from the managers
 */
export async function loadStackOrReservePreview<T extends LoadedStack>(
  context: CliContext,
  flags: FlagValues<typeof PREVIEW_FLAGS>,
  load: LoadProject<T>,
  { isDryRun = false } = {},
): Promise<T> {
  const requested = readPreviewFlags(flags)
  if (requested === undefined) return load(options => options)
  const domains = { given: requested.domain, wildcards: await fetchWildcardHosts(context) }
  // The first pass finds the host names for the variables, and rejects unsafe files before any secret is read or
  // command is run.
  const draft = await loadWithPreviewFiles(load, previewVariables(requested.slug), { omitsData: true })
  const plan = { of: draft.loaded.stack, slug: requested.slug, file: draft.file, domains }
  const drafted = previewModel(draft.loaded.model, plan)
  const { loaded, notes } = await loadWithPreviewFiles(load, previewVariables(requested.slug, drafted), {})
  const request = { Of: plan.of, Name: requested.name, Lifetime: requested.lifetimeSeconds }
  const preview = await reservePreview(context, request, isDryRun)
  const previewHosts = [...drafted.hosts.values()].flat().map(({ host }) => host)
  const made = previewModel(loaded.model, { ...plan, id: preview.ID || undefined, previewHosts })
  const warnings = [...made.model.warnings, ...notes, ...hostNotes(made, requested), expiryNote(preview)]
  return { ...loaded, stack: made.stack, model: { ...made.model, warnings } }
}

async function loadWithPreviewFiles<T extends LoadedStack>(
  load: LoadProject<T>,
  variables: Readonly<Record<string, string>>,
  more: Pick<LoadOptions, 'omitsData'>,
): Promise<{ readonly loaded: T; readonly file: string; readonly notes: readonly string[] }> {
  let found = { file: '', notes: [] as readonly string[] }
  const loaded = await load(given => {
    const { options, notes } = previewLoadSetup(given)
    found = { file: options.previewFile, notes }
    return { ...options, ...more, environment: { ...options.environment, ...variables } }
  })
  return { loaded, ...found }
}

function hostNotes({ hosts, httpOnlyServices }: PreviewModel, { domain }: PreviewOptions): readonly string[] {
  if (hosts.size === 0) return ['Preview: no service has a host name']
  const secured = [...hosts].flatMap(([service, own]) => (httpOnlyServices.includes(service) ? [] : own))
  const bare = [...new Set(secured.flatMap(({ host, wildcard }) => ((wildcard?.tls ?? 'off') === 'off' ? host : [])))]
  const remedy = domain === undefined ? '; --preview-domain chooses the domain of one' : ''
  return bare.length === 0 ? [] : [`Preview: no wildcard certificate covers ${bare.join(', ')}${remedy}`]
}

function expiryNote({ Stack, ExpiresAt }: PreviewJson): string {
  const time = new Date(ExpiresAt).toISOString().slice(0, 16).replace('T', ' ')
  return `Preview: the stack ${Stack} is removed with its data at ${time} UTC`
}

interface PreviewLoadSetup {
  readonly options: LoadOptions & { readonly previewFile: string }
  readonly notes: readonly string[]
}

/** Appends the override file (compose.preview.yaml), if there is one, and reads `.env.preview` instead of `.env`. */
function previewLoadSetup(options: LoadOptions): PreviewLoadSetup {
  const folder = projectFolder(options)
  const files = new TextFiles(options.folder, new Uint8Array())
  const given = options.files.find(file => OVERRIDE_FILE_NAMES.includes(basename(file)))
  const found = given ?? OVERRIDE_FILE_NAMES.map(name => join(folder, name)).find(path => files.exists(path))
  const previewFile = files.displayPath(found ?? join(folder, OVERRIDE_FILE_NAMES[0] ?? ''))
  const dotEnv = resolve(folder, '.env')
  const own = [previewEnvFile(dotEnv)].filter(path => files.exists(path))
  const isLeftOut = options.envFiles === undefined && own.length === 0 && files.exists(dotEnv)
  return {
    options: {
      ...options,
      files: found === undefined || given !== undefined ? options.files : [...options.files, found],
      envFiles: options.envFiles ?? own,
      previewFile,
    },
    notes: [
      ...(found === undefined ? [] : [`Preview: with ${previewFile}`]),
      ...(isLeftOut ? ["Preview: .env has production's values and is not read; .env.preview would be"] : []),
    ],
  }
}

/**
 * The SHOAL_PREVIEW* variables for interpolation in the Compose files.
 * @param drafted the result of the first pass, which runs before the host names are known
 */
function previewVariables(slug: string, drafted?: PreviewModel): Readonly<Record<string, string>> {
  // The first pass needs a placeholder URL, so that `${SHOAL_PREVIEW_URL:?}` does not fail.
  if (drafted === undefined) return { SHOAL_PREVIEW: slug, SHOAL_PREVIEW_URL: 'https://preview.invalid' }
  const variables: Record<string, string> = { SHOAL_PREVIEW: slug }
  for (const [service, [first]] of drafted.hosts) {
    if (first === undefined) continue
    const url = `${drafted.httpOnlyServices.includes(service) ? 'http' : 'https'}://${first.host}`
    const suffix = `_${service.toUpperCase().replace(/\W/g, '_')}`
    for (const each of ['', suffix]) {
      variables[`SHOAL_PREVIEW_HOST${each}`] ??= first.host
      variables[`SHOAL_PREVIEW_URL${each}`] ??= url
    }
  }
  return variables
}
