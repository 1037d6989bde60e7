import type { Service } from '../../../api/engine/swarm-json.ts'
import { humanDuration } from '../../../base/duration.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import type { ImageUpdateStatusJson } from '../model.ts'

export const SERVICE_UPDATES = command({
  usage: '[OPTIONS]',
  note:
    "This command changes nothing; 'shoal service update' changes a service. The label shoal.update.min-age " +
    'delays the use of a new image, whereas shoal.update.pause-after pauses a rolling update.',
  examples: ['shoal service updates'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { flags }) => {
    const api = context.api()
    const [services, deployed] = await Promise.all([api.get('/shoal/image-updates'), api.get('/services')])
    const updates = new Map(deployed.map(({ ID, UpdateStatus }) => [ID, UpdateStatus]))
    const nowMs = context.clock.nowMs()
    const rows = services
      .toSorted((a, b) => a.Service.localeCompare(b.Service))
      .map(each => ({
        ...{ Service: each.Service, Policy: each.Policy, Image: each.Image, Problem: each.Problem ?? '' },
        NewerImage: each.Offered[0]?.Image ?? '',
        DueAt: each.DueAt ?? '',
        WaitsFor: each.WaitsFor ?? '',
        Newer: shortenDigest(each.Offered[0]?.Image ?? '').replace(/^[^@]*:(?=[^:]*@)/, ''),
        State: formatUpdateState(each, updates.get(each.ServiceID), nowMs),
        Checked: each.CheckedAt === undefined ? 'not yet' : `${humanDuration(nowMs - Date.parse(each.CheckedAt))} ago`,
      }))
    const columns = [
      ['SERVICE', 'Service'],
      ['POLICY', 'Policy'],
      ['IMAGE', ({ Image }: (typeof rows)[number]) => shortenDigest(Image)],
      ['NEWER', 'Newer'],
      ['STATE', 'State'],
      ['CHECKED', 'Checked'],
    ] as const
    print(context, renderList({ columns, rows }, flags))
    if (flags.format !== undefined) return
    for (const each of services) for (const note of notesOf(each)) printError(context, `${each.Service}: ${note}`)
  },
})

function formatUpdateState(
  { Image, Offered, Skipped, CheckedAt, DueAt, Problem }: ImageUpdateStatusJson,
  update: Service['UpdateStatus'],
  nowMs: number,
): string {
  if (DueAt !== undefined) return `due in ${humanDuration(Math.max(0, Date.parse(DueAt) - nowMs)).toLowerCase()}`
  if (Problem !== undefined) return 'stuck'
  if (Offered.length > 0) return 'available'
  if (update?.State?.endsWith('paused') === true) return 'update paused'
  if (update?.State?.endsWith('completed') === false) return 'updating'
  if (CheckedAt === undefined) return 'unknown'
  // Without a digest, the tasks may run an image that the tag had left before the first check.
  if (!Image.includes('@')) return 'no change seen'
  return Skipped.length > 0 ? `up to date, ${Skipped.length} skipped` : 'up to date'
}

function notesOf({ Problem, WaitsFor, Outdated }: ImageUpdateStatusJson): readonly string[] {
  return [
    Problem,
    WaitsFor && `The update waits for ${WaitsFor}.`,
    Outdated && `Ignored, since built more than a year before the running image: ${Outdated.join(', ')}.`,
  ].flatMap(note => note ?? [])
}

function shortenDigest(image: string): string {
  return image.replace(/@\w+:(\w{12})\w+$/, '@$1')
}
