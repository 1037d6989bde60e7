/** The daemon's followers, with a modelled repository in place of git, and `shoal up` without its sandbox. */
import { make } from '../../../../src/api/codec/codec.ts'
import type { DeployRequest } from '../../../../src/features/follow/model/deploy-request.ts'
import type { SyncResult } from '../../../../src/api/generated/follow.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { RpcClient } from '../../../../src/base/rpc.ts'
import {
  checkSameSourceFiles,
  explainFailure,
  missingImageFailure,
  successfulSyncResult,
  unchangedResult,
} from '../../../../src/features/follow/cli/sync-result.ts'
import { describeImage } from '../../../../src/cli/registry/describe-image.ts'
import { connectionLost, isOutage } from '../../../../src/cli/up/connection.ts'
import { createControlBackend } from '../../../../src/daemon/api/control-client.ts'
import { runSyncJobs, type SyncJobDeps } from '../../../../src/features/follow/node/feature.ts'
import { StackFollower, type SyncPrograms } from '../../../../src/features/follow/node/stack-follower.ts'
import type { Head } from '../../../../src/features/follow/node/resolve-ref.ts'
import { deployerControl } from '../../../../src/http/access/deployer-control.ts'
import { commitToJson } from '../../../../src/http/convert/stack.ts'
import { sha256Hex } from '../../../../src/system/sha256.ts'
import type { Daemon } from '../host.ts'
import { contentKeyOf, type Repository } from './repository.ts'
import { commandContext, up } from './up.ts'

const GIT_MS_MAX = 3_000
const START_WAIT_MS = 5_000
const BRANCH = 'refs/heads/main'

interface Parts extends Daemon {
  readonly repository: Repository
  readonly manager: RpcClient
}

class Unchanged extends Error {}

export function startFollowers(daemon: Daemon, repository: Repository): void {
  const manager = daemon.dialer.dial(daemon.host.manager.localAddress)
  const parts = { ...daemon, repository, manager }
  const follow: SyncJobDeps['follow'] = async (job, shared) =>
    new StackFollower(
      job,
      { checkout: checkoutOf(parts), deploy: (order, signal) => deploy(parts, order, signal) },
      shared,
    )
  void runSyncJobs({ ...daemon, manager: () => manager, follow }, new AbortController().signal)
}

function checkoutOf({ world, clock, repository }: Parts): SyncPrograms['checkout'] {
  let fetched: Head | undefined
  const readHead = async (signal: AbortSignal) => {
    const { id, subject } = repository.head
    await clock.sleep(world.dice.wide(20, GIT_MS_MAX), signal)
    if (repository.outages > 0) throw new ShoalError('unavailable', 'git-failed', 'Connection refused')
    return { id, subject }
  }
  return {
    get fetched() {
      return fetched
    },
    findHead: async (_followed, signal) => ({ ref: BRANCH, id: (await readHead(signal)).id }),
    fetch: async (_head, signal) => {
      fetched = undefined
      const commit = await readHead(signal)
      fetched = { ref: BRANCH, id: commit.id }
      return commit
    },
    write: async () => [],
    [Symbol.asyncDispose]: async () => {},
  }
}

/** Takes the steps of src/features/follow/cli/deploy-checkout.ts. */
async function deploy(parts: Parts, order: Omit<DeployRequest, 'tree'>, signal: AbortSignal): Promise<SyncResult> {
  const { world, clock, repository, manager } = parts
  const { stack, source, commit } = order
  const admin = createControlBackend({
    ...{ clock, staleness: world.staleness, random: world.sim.random, manager: () => manager, failure: () => '' },
    untilManagerAnswers: () => clock.sleep(START_WAIT_MS),
  })
  const context = commandContext(world, source.isTrusted ? admin : deployerControl(admin, [stack]), clock, signal)
  const resolved = { files: [] as string[], digests: [] as string[] }
  const attempt = async (): Promise<Partial<SyncResult>> => {
    if (order.missingImage !== '' && (await describeImage(context, order.missingImage, {})) === undefined)
      return missingImageFailure(order.missingImage)
    const folder = repository.folderOf(stack, commit)
    if (folder === undefined) throw new ShoalError('not-found', 'nothing-to-deploy', 'the commit has no such folder')
    checkSameSourceFiles(order, [folder.source], folder.source === 'Dockerfile')
    resolved.files.push(folder.source)
    const digest = sha256Hex(contentKeyOf(folder))
    const check = (): void => {
      resolved.digests.push(digest)
      if (order.digests.includes(digest)) throw new Unchanged()
    }
    const flags = { prune: source.prunes, acceptsRisks: source.isAgreed, isDryRun: source.isPlanOnly }
    return successfulSyncResult(
      await up(world, context, folder.file, {
        ...flags,
        commit: { ...commitToJson(commit), Inputs: { Files: resolved.files, Digests: [digest] } },
        check,
      }),
      flags.isDryRun,
    )
  }
  const result = await attempt().catch(async (error: unknown): Promise<Partial<SyncResult>> => {
    signal.throwIfAborted()
    if (error instanceof Unchanged) return unchangedResult(context, order)
    if (!(error instanceof ShoalError)) world.violate('NoCrash', `shoal up has crashed: ${String(error)}`)
    world.log(`  ${commit.subject} of ${stack}: ${String(error).split('\n')[0]}`)
    return explainFailure(isOutage(error) ? connectionLost(error) : error)
  })
  return make('SyncResult', { ...result, ...resolved })
}
