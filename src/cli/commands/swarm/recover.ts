import { chooseSurvivor } from '../../../api/swarm/choose-survivor.ts'
import type { SurveyedManager } from '../../../api/generated/recovery.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { texts, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { needWholeShoal } from '../../installation.ts'
import { renderTable } from '../../output/table.ts'

export const SWARM_RECOVER = command({
  usage: '[OPTIONS]',
  examples: ['shoal swarm recover  # only compares the managers', 'shoal swarm recover --yes'],
  words: [0],
  flags: {
    show: texts('Compare the Raft logs in these data roots (or copies) of stopped managers; needs no daemon', {
      value: 'folder...',
    }),
    yes: toggle("Recover the swarm from this node's manager if its log is the newest"),
  },
  run: async (context, { words, flags: { yes, show } }) => {
    // deploy/bin/shoal hands `--show` to another program, which can read the Raft log. If the flag gets here, either
    // only the CLI is installed (`needWholeShoal` throws), or other arguments came first.
    if (show.length > 0) needWholeShoal('swarm recover --show')
    if (show.length > 0)
      throw badUsage(
        "reading folders needs no daemon: run 'shoal swarm recover --show FOLDER…' without anything before it",
      )
    if (words.length > 0) throw badUsage(`'swarm recover' takes no arguments: ${words.join(' ')}`)
    const survey = await context.api().get('/shoal/swarm/managers')
    print(
      context,
      renderTable(
        ['MANAGER', 'ADDRESS', 'LAST TERM', 'LAST INDEX', 'COMMIT', 'APPLIED', 'CHANGED LAST', 'STATE'],
        survey.managers.map(manager => rowOf(manager, survey.selfId)),
      ),
    )
    const choice = chooseSurvivor(survey.managers)
    if (choice.kind === 'nobody')
      throw new ShoalError(
        'unavailable',
        'bad-usage',
        'no manager answers, not even the one of this host: see docker info for why',
      )
    const counts = `\n${choice.answering} of ${choice.voters} managers answer.`
    if (choice.kind === 'has-quorum') {
      print(context, `${counts} They have a quorum and elect a leader by themselves: there is nothing to recover.`)
      if (yes) throw new ShoalError('failed-precondition', 'bad-usage', 'nothing was done: the cluster has a quorum')
      return
    }
    const { newest } = choice
    print(
      context,
      `${counts} ${Math.floor(choice.voters / 2) + 1} are needed. Of those that answer, ${nameOf(newest)} has the ` +
        'newest log.\nBring the others back if you can: what only they have is lost otherwise. If they are lost for ' +
        'good:',
    )
    if (yes && newest.member?.raftId === survey.selfId) return forceNewCluster(context)
    print(context, `\n    on ${nameOf(newest)}: shoal swarm recover --yes\n`)
    if (yes)
      throw new ShoalError(
        'failed-precondition',
        'bad-usage',
        `nothing was done: the manager of this host is not the newest, run it on ${nameOf(newest)}`,
      )
  },
})

async function forceNewCluster(context: CliContext): Promise<void> {
  // The request has no addresses, so the manager keeps the ones that the other nodes know.
  const nodeId = await context.api().post('/swarm/init', { ForceNewCluster: true, Spec: {} })
  print(
    context,
    `\nThis host (${nodeId}) is the cluster's only manager now, with the state of its log. Former managers that come ` +
      'back rejoin by themselves as workers, with their volumes. To survive the next failure, promote two nodes: ' +
      'shoal node promote NODE NODE',
  )
}

function rowOf({ member, hostname, logEnd, error }: SurveyedManager, selfId: number): readonly string[] {
  const name = `${hostname || (member?.nodeId ?? '')}${member?.raftId === selfId ? ' *' : ''}`
  if (logEnd === undefined) return [name, member?.addr ?? '', '', '', '', '', '', `does not answer: ${error}`]
  const state = logEnd.leaderId === logEnd.raftId ? 'leads' : logEnd.leaderId === 0 ? 'without a leader' : 'follows'
  return [
    name,
    member?.addr ?? '',
    ...[logEnd.lastTerm, logEnd.lastIndex, logEnd.commit, logEnd.applied].map(String),
    new Date(logEnd.changedAtMs).toISOString(),
    member?.learner === true ? `${state}, learner` : state,
  ]
}

function nameOf({ hostname, member }: SurveyedManager): string {
  return hostname || (member?.nodeId ?? 'a manager')
}
