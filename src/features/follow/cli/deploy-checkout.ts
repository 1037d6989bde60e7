/** `shoal up` for a followed stack. The leader's daemon runs it in a sandbox. */
import { existsSync, realpathSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { Writable } from 'node:stream'
import type { StackCommit } from '../../../api/engine/stack-json.ts'
import type { SyncResult } from '../../../api/generated/follow.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import { maskValues } from '../../../base/text/printable.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { explainFileError } from '../../../cli/file-error.ts'
import { describeImage } from '../../../cli/registry/describe-image.ts'
import { registryAuth } from '../../../cli/registry/pull-image.ts'
import { readStdin, sopsFilesOf } from '../../../cli/stack/load-for-command.ts'
import { convertBuilds } from '../../../cli/stack/convert-builds.ts'
import { chooseEnvFiles } from '../../../cli/up/compose-settings.ts'
import { UP_FLAGS, type UpFlags, type UpOptions, up } from '../../../cli/up/up.ts'
import { composeVariables, findComposeFiles, findDockerfile } from '../../../compose/load/find-files.ts'
import type { StackModel } from '../../../compose/model.ts'
import { isWithin } from '../../../compose/project/local-tree.ts'
import type { SopsFiles } from '../../../compose/sops/sops-files.ts'
import { OUTPUT_LENGTH_MAX, type DeployRequest } from '../model/deploy-request.ts'
import { hashCommitInputs, type CommitInputs } from './commit-inputs.ts'
import {
  checkSameSourceFiles,
  explainFailure,
  missingImageFailure,
  successfulSyncResult,
  unchangedResult,
  UnsetVariablesError,
} from './sync-result.ts'
import { changedContext, connectionLost, isOutage, openCluster } from '../../../cli/up/connection.ts'
import { findSource, type Source } from '../../../cli/up/source.ts'

const REGISTRY_AUTH_VARIABLE = 'DOCKER_AUTH_CONFIG'
/** Extra hints by error code, for errors of `shoal up` that suggest a flag which a followed stack cannot pass. */
const HINTS_BY_ERROR_CODE: Readonly<Record<string, string>> = {
  'ingress-off': 'For a followed stack: shoal swarm update --acme-directory letsencrypt',
  'cluster-backup-failed': 'For a followed stack: shoal stack sync --no-backup STACK',
}

/** The source files and digests found so far. They are reported even if the deployment fails. */
interface ResolvedInputs {
  readonly files: string[]
  readonly digests: string[]
}

/** Thrown to stop `shoal up` early when the commit's inputs match the last deployment. */
class UnchangedCommitError extends Error {}

export const DEPLOY_CHECKOUT = command({
  usage: '',
  examples: ['shoal __deploy-checkout'],
  words: [0, 0],
  flags: {},
  run: async given => {
    const deployment = JSON.parse(Buffer.from(await readStdin(given)).toString()) as DeployRequest
    let output = ''
    const tail = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        output = (output + chunk.toString()).slice(-OUTPUT_LENGTH_MAX)
        done()
      },
    })
    const environment = { ...composeVariablesOf(deployment), [REGISTRY_AUTH_VARIABLE]: deployment.registryAuth }
    const sops = { ageKey: deployment.ageIdentity, values: new Set<string>() }
    const context = changedContext(given, {
      stdout: tail,
      stderr: tail,
      environment,
      sops,
      setExitCode: () => undefined,
    })
    const resolved: ResolvedInputs = { files: [], digests: [] }
    const result = await deployCommit(context, deployment, resolved).catch(async (thrown: unknown) => {
      if (thrown instanceof UnchangedCommitError) return unchangedResult(context, deployment)
      const error = isOutage(thrown) ? connectionLost(thrown) : thrown
      printError(context, explainFileError(error))
      if (error instanceof ShoalError && error.code in HINTS_BY_ERROR_CODE)
        printError(context, HINTS_BY_ERROR_CODE[error.code] ?? '')
      const failure = explainFailure(error)
      return { ...failure, reason: maskValues(failure.reason, sops.values) }
    })
    given.stdout.write(JSON.stringify({ ...result, ...resolved, output: maskValues(output, sops.values).trimEnd() }))
  },
})

/** The only environment variables that the Compose files can read. */
function composeVariablesOf({ commit }: Pick<DeployRequest, 'commit'>): Readonly<Record<string, string>> {
  return { HOME: '/nonexistent', SHOAL_COMMIT: commit.id }
}

async function deployCommit(
  context: CliContext,
  deployment: DeployRequest,
  resolved: ResolvedInputs,
): Promise<Partial<SyncResult>> {
  const { commit, missingImage: image } = deployment
  // Check for the missing image first, so that each retry does not cause another rollout and rollback.
  if (image !== '' && (await describeImage(context, image, await registryAuth(context, image))) === undefined) {
    printError(context, `The registry of ${image} does not answer with it yet`)
    return missingImageFailure(image)
  }
  using cluster = await openCluster(context)
  const [flags, sops] = [upOptionsOf(deployment), sopsFilesOf(context)]
  const source = await sops.run(() => chdirAndFindComposeSource(deployment, sops))
  resolved.files.push(...relativePaths(source))
  const compare = (digest: string): StackCommit['Inputs'] => {
    resolved.digests.push(digest)
    if (deployment.digests.includes(digest)) throw new UnchangedCommitError()
    return { Files: resolved.files, Digests: resolved.digests }
  }
  const outcome = await up({ ...cluster, title: 'this cluster' }, source, flags, {
    commit: { ID: commit.id, Subject: commit.subject },
    variables: composeVariablesOf(deployment),
    check: async project => {
      rejectUnsetVariables(project.model)
      rejectRegistryAuthInBuilds(deployment.stack, project.model)
      const inputs = await hashCommitInputs(project, deployment.tree, deployment.ageIdentity, context.signal)
      rejectIncompleteCheckout(deployment, inputs)
      compare(inputs.digest)
      return request => compare(inputs.digestAfterBuild(request))
    },
  })
  return successfulSyncResult(outcome, flags['dry-run'])
}

/** Paths of the source files, relative to the followed folder. */
function relativePaths({ files }: Source): readonly string[] {
  return files.map(file => relative(process.cwd(), file))
}

function upOptionsOf({ stack, source, registryAuth: auth }: DeployRequest): UpOptions {
  const initial = Object.fromEntries(Object.entries(UP_FLAGS).map(([name, flag]) => [name, flag.initial])) as UpFlags
  return {
    ...initial,
    services: [],
    'project-name': stack,
    'env-file': source.envFiles,
    profile: source.profiles,
    host: source.hosts,
    prune: source.prunes,
    yes: source.isAgreed,
    'no-backup': source.skipsBackup,
    'dry-run': source.isPlanOnly,
    'with-registry-auth': auth !== '',
    'no-secret-commands': true,
    quiet: true,
  }
}

/**
 * Changes into the followed folder and finds its Compose files or Dockerfile. Parent folders are not searched, since
 * their files belong to other stacks.
 */
export function chdirAndFindComposeSource(
  deployment: Pick<DeployRequest, 'tree' | 'source' | 'commit' | 'files'>,
  sops?: SopsFiles,
): Source {
  const { tree, source } = deployment
  const folder = join(tree, source.folder)
  const nothing = (what: string): Error => new ShoalError('not-found', 'nothing-to-deploy', `the commit has ${what}`)
  if (!existsSync(folder) || !isWithin(tree, realpathSync(folder))) throw nothing(`no folder ${source.folder}`)
  process.chdir(folder)
  const [here, variables] = [process.cwd(), composeVariablesOf(deployment)]
  const settings = composeVariables(here, variables, chooseEnvFiles(variables, source.envFiles), sops)
  const find = (files: readonly string[]): Source =>
    findSource(here, variables, { files, envFiles: source.envFiles, sops })
  if (source.files.length > 0 || settings['COMPOSE_FILE']) return find(source.files)
  const hasCompose = findComposeFiles(here).files.some(file => dirname(file) === here)
  const dockerfile = findDockerfile(here)
  if (!hasCompose && dockerfile === undefined)
    throw nothing(`no compose.yaml and no Dockerfile in ${relative(tree, here) || 'its top folder'}`)
  const found = find(hasCompose ? [] : [dockerfile ?? ''])
  checkSameSourceFiles(deployment, relativePaths(found), found.isDockerfile)
  return found
}

/** Rejects a commit if this stack needs a submodule or Git LFS file, since these are not fetched. */
function rejectIncompleteCheckout({ tree, unfetched }: DeployRequest, inputs: CommitInputs): void {
  const needed = unfetched.filter(path => isWithin(process.cwd(), join(tree, path)) || inputs.uses(join(tree, path)))
  if (needed.length === 0) return
  const message =
    `submodules and files of Git LFS are not fetched: ${someNames(needed).slice(0, 300)}. If the stack does not ` +
    'need them, repeat "shoal stack follow" with --allow-incomplete'
  throw new ShoalError('failed-precondition', 'checkout-incomplete', message)
}

/**
 * Turns warnings about unset variables into an error. Nobody reads the warnings of an unattended deployment, and a
 * git-ignored `.env` would blank every password.
 */
function rejectUnsetVariables({ unsetVariables = [] }: StackModel): void {
  const unset = unsetVariables.map(({ warning }) => warning)
  const isInEnvFile = unsetVariables.some(({ usedIn }) => usedIn === 'env-file')
  const remedy = isInEnvFile
    ? `A followed stack refuses that. Put a value that contains a "$", such as a password hash, in single quotes`
    : 'A followed stack refuses that: commit the .env, encrypted, or write ${NAME:-} for an empty value'
  if (unset.length > 0) throw new UnsetVariablesError([...unset, remedy].join('\n'), isInEnvFile)
}

/** Rejects builds that ask for the registry credentials: build args and secrets can read this command's environment. */
function rejectRegistryAuthInBuilds(stack: string, model: StackModel): void {
  const asked = convertBuilds({ stack, model, isShoal: true }).flatMap(({ flags }) => [
    flags['build-arg'],
    flags.secret,
  ])
  if (asked.join().includes(REGISTRY_AUTH_VARIABLE))
    throw new ShoalError(
      'invalid-argument',
      'bad-stack-file',
      `a build of a followed stack cannot have ${REGISTRY_AUTH_VARIABLE}`,
    )
}
