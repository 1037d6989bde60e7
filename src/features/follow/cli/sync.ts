import { poll } from '../../../base/async/poll.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, printError, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import type { FollowJson, FollowState, SyncRequest } from '../model/json.ts'
import { callFollowApi } from './follow-api.ts'
import { formatCommit } from './status.ts'
import { stackPath } from '../../../cli/stack/stack-services.ts'
import { reconnecting } from '../../../cli/up/connection.ts'

const POLL_MS = 300
const DEPLOYED_STATES: readonly FollowState[] = ['synced', 'drifted']

export const STACK_SYNC = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack sync --wait shop'],
  words: [1, 1],
  flags: {
    commit: text('Refuse unless the branch is at this commit; implies --wait', { value: 'id' }),
    'no-backup': toggle('This time, do not back the stack up before a migration'),
    prune: toggle('This time, remove services that the file no longer has'),
    wait: toggle('Wait for the sync to finish, and exit with 1 if the commit is not deployed'),
    yes: toggle('This time, deploy even if a service is detached from its data, or a program loses its port', {
      short: 'y',
    }),
  },
  run: async (context, { words: [stack = ''], flags }) => {
    if (flags.commit?.trim() === '') throw notSyncedError('--commit is empty. Check that its variable is set')
    const request: SyncRequest = {
      Commit: flags.commit ?? '',
      Prune: flags.prune,
      Yes: flags.yes,
      ...(flags['no-backup'] && { NoBackup: true }),
    }
    const { Number: number } = await callFollowApi(context, 'POST', stackPath(stack, 'sync'), request)
    if (!flags.wait && flags.commit === undefined)
      return print(context, `The leader syncs ${stack} now. To see the result: shoal stack status ${stack}`)
    const follow = await waitForSync(context, stack, number)
    const { State, Reason, Remedy, Refusal, Output = '', Deployed } = follow
    if (State === 'unreachable') throw notSyncedError(`${Reason}\n${Remedy}`)
    if (follow.Answered === number && Refusal !== '')
      throw notSyncedError(`The stack ${stack} was not synced. ${Refusal}`)
    print(context, Output)
    if (!DEPLOYED_STATES.includes(State)) throw notSyncedError(`${Reason}\n${Remedy}`)
    // A later sync request has superseded this request.
    if (follow.Answered > number && Deployed?.ID.startsWith(flags.commit?.trim().toLowerCase() ?? '') !== true)
      throw notSyncedError(`The stack ${stack} is at ${formatCommit(Deployed)}, and not at ${flags.commit}`)
    if (Reason !== '') printError(context, `${Reason} ${Remedy}`.trim())
    print(context, `${stack} is at ${formatCommit(Deployed)}`)
  },
})

function notSyncedError(message: string): Error {
  return new ShoalError('failed-precondition', 'not-synced', message)
}

/** Waits until the sync request has finished, and also for any commit pushed meanwhile, which replaces the result. */
async function waitForSync(context: CliContext, stack: string, number: number): Promise<FollowJson> {
  let printedCommit = ''
  const check = async (): Promise<FollowJson | undefined> => {
    const follow = await reconnecting(context, async () => callFollowApi(context, 'GET', stackPath(stack, 'follow')))
    const { State, Head, Deployed } = follow
    if (follow.Answered >= number && State !== 'syncing' && State !== 'pending') return follow
    if (State === 'syncing' && Head !== undefined && Head.ID !== Deployed?.ID && Head.ID !== printedCommit) {
      printedCommit = Head.ID
      printError(context, `Waiting for ${formatCommit(Head)}`)
    }
    return undefined
  }
  return (await poll(check, { clock: context.clock, intervalMs: POLL_MS, signal: context.signal })) as FollowJson
}
