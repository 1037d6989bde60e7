import type { MoveVolumeJson } from '../../../api/engine/sticky-volume-json.ts'
import { print } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { awaitArrival, awaitMove, moveResultText } from './await-moves.ts'

const ACTION_FLAGS = ['from-copy', 'empty', 'cancel', 'forget'] as const

export const VOLUME_MOVE = command({
  usage: '[OPTIONS] VOLUME',
  examples: ['shoal volume move --to gannet shop_data', 'shoal volume move --cancel shop_data'],
  words: [1, 1],
  flags: {
    cancel: toggle('Cancel the move in progress; the data stays where it was'),
    detach: toggle('Return when the move has begun', { short: 'd' }),
    empty: toggle("Give up the data of all the service's volumes on the lost node, and continue with empty ones"),
    force: toggle(
      "Confirm that a node that is down is switched off, or that a removed replica's data may be set aside",
      { short: 'f' },
    ),
    forget: toggle("Drop the cluster's record, and leave the data alone: the next task takes the volume that it finds"),
    from: text('Node that has the volume, if several have one of that name'),
    'from-copy': toggle('Fail over to the newest copy, losing what was written after it'),
    to: text('Node to move to; by default the managers choose one'),
  },
  run: async (context, { words: [name = ''], flags }) => {
    const [Action = 'live', other] = ACTION_FLAGS.filter(action => flags[action])
    if (other !== undefined) throw badUsage(`--${Action} and --${other} exclude each other`)
    if (flags.to !== undefined && (Action === 'cancel' || Action === 'forget'))
      throw badUsage(`--${Action} takes no --to`)
    if (flags.force && Action === 'cancel') throw badUsage('--force and --cancel exclude each other')
    const body: MoveVolumeJson = { From: flags.from, To: flags.to, Action, Force: flags.force }
    const path = `/shoal/volumes/${encodeURIComponent(name)}/move` as const
    const { Volumes } = await context.api().post(path, body)
    const isMoving = Volumes.some(({ Move }) => Move !== undefined)
    if (isMoving && !flags.detach) return awaitMove(context, Volumes)
    const isArrival = !isMoving && Action !== 'cancel' && Action !== 'forget' && Volumes.length > 0
    if (isArrival && !flags.detach && Volumes.some(({ Installing }) => Installing))
      return awaitArrival(context, Volumes)
    print(context, isArrival ? Volumes.map(moveResultText).join('\n') : name)
  },
})
