import type { SyncResult } from '../../../api/generated/follow.ts'
import { sentence, someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import { awaitDeployment, DeploymentFailed } from '../../../cli/stack/await-deployment.ts'
import { readRevisions, RevisionLostError } from '../../../cli/stack/read-revisions.ts'
import { AddressFailure } from '../../../cli/stack/read-addresses.ts'
import { StartFailure } from '../../../cli/stack/start-failure.ts'
import { UnconfirmedRisksError, type Risk } from '../../../cli/up/check-plan.ts'
import type { Outcome } from '../../../cli/up/roll-out.ts'
import { ANY_COMPOSE_FILE, type DeployRequest } from '../model/deploy-request.ts'

/** Matches transient errors from the network, a registry or a proxy. */
const TRANSIENT_ERROR_PATTERN =
  /dial tcp|ECONN|connection reset|time(d )?out|too ?many ?requests|\b(429|50[0234]) [A-Z]/i
const RUN_STEP_FAILED_PATTERN = /did not complete successfully|returned a non-zero code/
const NO_IMAGE = /No such image: ([^\s"]+?)[.,;:)]?(?:[\s"]|$)/

const RISK_EXPLANATIONS: Readonly<Record<Risk['kind'], string>> = {
  port: 'It would take a port from a program that runs on a node.',
  foreign: "It has none of the stack's services.",
  variables: 'A variable that had a value is no longer set.',
  unset: 'It passes on a variable that is not set.',
  interruption: 'It would stop a server that is initialising its data.',
  data: 'It would part a service from its data.',
  folder: 'It would send a folder with source code, or one that may replace data.',
  downgrade: 'It would take a service back to an older version than it runs.',
}
const AGE_KEY_ERROR_MARKER = '(from SHOAL_AGE_KEY)'
const NOT_ALLOWED = { reason: 'It needs more than the rights of a deployer of this stack.' }

/** The commit's files use variables that are not set. */
export class UnsetVariablesError extends ShoalError {
  readonly isInEnvFile: boolean
  constructor(message: string, isInEnvFile: boolean) {
    super('invalid-argument', 'bad-stack-file', message)
    this.isInEnvFile = isInEnvFile
  }
}

export type Failure = Pick<SyncResult, 'reason'> & Partial<SyncResult>

/**
 * Maps an error of `shoal up` to a reason and a retry policy. The reason goes to viewers and chat alerts, so it quotes
 * no files or logs. Outages are retried; errors caused by the commit itself are not.
 */
export function explainFailure(error: unknown): Failure {
  if (error instanceof UnconfirmedRisksError)
    return {
      outcome: 'unconfirmed',
      reason: [...new Set(error.risks.map(({ kind }) => RISK_EXPLANATIONS[kind]))].join(' '),
    }
  if (error instanceof DeploymentFailed) return rolloutFailure(error.failure, error.rolledBackTo)
  if (error instanceof StartFailure) return rolloutFailure(error, undefined)
  const code = error instanceof ShoalError ? error.code : ''
  const text = messageOf(error)
  const cause = error instanceof Error && error.cause !== undefined ? messageOf(error.cause) : ''
  switch (code) {
    case 'build-failed':
      if (/a deployer/.test(cause) && !RUN_STEP_FAILED_PATTERN.test(cause)) return NOT_ALLOWED
      return TRANSIENT_ERROR_PATTERN.test(cause) && !RUN_STEP_FAILED_PATTERN.test(cause)
        ? { reason: 'A build cannot reach a registry or a server.', retry: 'always' }
        : // Build steps may download files, so this failure can be transient too.
          { reason: 'A build has failed.', retry: 'twice' }
    case 'bad-stack-file': {
      if (error instanceof UnsetVariablesError && error.isInEnvFile)
        return { reason: 'A value in an environment file has a "$" that is read as a variable. Single quotes keep it.' }
      if (error instanceof UnsetVariablesError)
        return { reason: 'Its files use a variable that is not set. Is the .env in git?' }
      if (text.includes(AGE_KEY_ERROR_MARKER))
        return { reason: "A file is not encrypted for the stack's age recipient." }
      const place = /^[\w./-]{1,100}:\d+:\d+(?=:)/m.exec(text)?.[0]
      return { reason: `Its files are refused${place === undefined ? '' : `, first at ${place}`}.` }
    }
    case 'nothing-to-deploy':
      return { reason: 'It has no Compose file with a service in the followed folder, and no Dockerfile.' }
    case 'source-changed':
    case 'checkout-incomplete':
      return { reason: sentence(text) }
    case 'no-such-volume':
      return { reason: 'No node has one of its external volumes.', retry: 'always' }
    case 'volume-not-filled':
      return { reason: 'A folder with data cannot be copied into its volume.', retry: 'twice' }
    case 'ingress-off':
      return { reason: 'It has host names, and the HTTP ingress is off.', retry: 'always' }
    case 'stack-changed':
      return {
        reason: 'Somebody else has changed the stack meanwhile.',
        // A retry would undo a removal or a change by hand, which only the next commit may.
        retry: error instanceof RevisionLostError && error.isByHand ? 'never' : 'always',
        // A removed stack has no revision left from which the leader could tell this.
        hasTouched: error instanceof RevisionLostError,
      }
    case 'out-of-scope':
      return NOT_ALLOWED
    case 'api-error':
      if (/deployer/.test(text)) return NOT_ALLOWED
      return { reason: 'The managers have refused it.', retry: 'twice' }
    case 'connection-lost':
    case 'no-builder':
      return { reason: 'The leader or a builder did not answer.', retry: 'always' }
    default:
      return { reason: 'The deployment has failed.', retry: 'twice' }
  }
}

export function missingImageFailure(image: string): Failure {
  return { reason: `The image ${image} cannot be pulled.`, retry: 'always', missingImage: image }
}

function causeOf(failure: StartFailure | AddressFailure): Failure {
  if (failure instanceof AddressFailure) {
    const { Service, Reason } = failure.fault
    return Service === ''
      ? { reason: sentence(Reason), retry: 'twice' }
      : { reason: `The service ${Service} ${Reason}.` }
  }
  const image = NO_IMAGE.exec(failure.reason)?.[1]
  return image === undefined ? { reason: `The service ${failure.service} did not start.` } : missingImageFailure(image)
}

function rolloutFailure(failure: StartFailure | AddressFailure, target: number | undefined): Failure {
  const what = causeOf(failure)
  if (target === undefined) return { ...what, hasTouched: true }
  const reason = `${what.reason} The stack was rolled back to revision ${target}.`
  return { ...what, outcome: 'rolled-back', reason, hasTouched: true }
}

/**
 * Rejects a commit that would be deployed from different files than before. Adding or deleting a file changes what
 * `shoal up` reads by default, and nobody would notice in an unattended deployment.
 * @param found the files that this commit would be deployed from
 * @throws ShoalError `source-changed`
 */
export function checkSameSourceFiles(
  { files }: Pick<DeployRequest, 'files'>,
  found: readonly string[],
  isDockerfile: boolean,
): void {
  const isAny = files[0] === ANY_COMPOSE_FILE
  if (files.length === 0 || (isAny ? !isDockerfile : found.join() === files.join())) return
  const message =
    `the stack is deployed from ${isAny ? 'a Compose file' : files.join(' and ')}, but this commit would be deployed ` +
    `from ${found.join(' and ')}. If that is intended, repeat "shoal stack follow" with -f ${found.join(' -f ')}`
  throw new ShoalError('failed-precondition', 'source-changed', message)
}

/** Converts the outcome of a successful `shoal up` to a sync result. */
export function successfulSyncResult(
  { hasChanges, revision, orphans }: Outcome,
  isDryRun: boolean,
): Partial<SyncResult> {
  if (hasChanges && isDryRun) return { outcome: 'planned' }
  const reason = orphans.length === 0 ? '' : `No longer in the files, and left running: ${someNames(orphans)}.`
  return { outcome: 'synced', revision, reason }
}

/** The result for a commit with the inputs of the last deployment. If that sync never finished, this one does. */
export async function unchangedResult(
  context: CliContext,
  { stack, openRevision: revision }: Pick<DeployRequest, 'stack' | 'openRevision'>,
): Promise<Partial<SyncResult>> {
  if (revision === undefined) return { isUnchanged: true }
  const deployment = { stack, revision, services: [], before: [], awaitsRevisionOnly: true }
  try {
    await awaitDeployment(context, deployment, { quiet: true, onFailure: undefined })
  } catch (error) {
    // Whatever has replaced the deployment shows as drift from its revision, unless the stack was removed.
    const revisions = hasCode(error, 'stack-changed') ? await readRevisions(context, stack).catch(() => []) : []
    if (!revisions.some(each => each.Number === revision && each.Commit !== undefined)) return explainFailure(error)
  }
  return { outcome: 'synced', revision }
}
