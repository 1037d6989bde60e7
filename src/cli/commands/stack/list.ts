import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import type { PreviewJson } from '../../../features/previews/model.ts'
import { humanDuration } from '../../../base/duration.ts'
import { hasCode } from '../../../base/errors.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { compareNatural } from '../../output/human.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { listPreviews } from '../../../features/previews/cli/preview-api.ts'

export const STACK_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal stack ls'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { flags }) => {
    const filters = JSON.stringify({ label: [STACK_LABEL] })
    const [services, known] = await Promise.all([context.api().get('/services', { filters }), knownPreviews(context)])
    const counts = new Map<string, number>()
    for (const { Spec } of services) {
      const name = Spec?.Labels?.[STACK_LABEL] ?? ''
      counts.set(name, (counts.get(name) ?? 0) + 1)
    }
    const previews = new Map(known.map(preview => [preview.Stack, preview]))
    for (const name of previews.keys()) counts.set(name, counts.get(name) ?? 0)
    // Without previews, rows and columns are Docker's.
    const previewFields = (name: string): Readonly<Record<string, string>> =>
      previews.size === 0
        ? {}
        : { Preview: previews.get(name)?.Name ?? '', ExpiresAt: previews.get(name)?.ExpiresAt ?? '' }
    const rows = [...counts]
      .sort(([a], [b]) => compareNatural(a, b))
      .map(([Name, count]) => ({ Name, Services: String(count), Orchestrator: 'Swarm', ...previewFields(Name) }))
    const columns = [
      ['NAME', 'Name'],
      ['SERVICES', 'Services'],
    ] as const
    const expires = ['EXPIRES', ({ Name }: { Name: string }) => timeLeft(context, previews.get(Name))] as const
    print(context, renderList({ columns: previews.size === 0 ? columns : [...columns, expires], rows }, flags))
  },
})

/** Lists the previews; empty if the managers do not support previews. */
async function knownPreviews(context: CliContext): Promise<readonly PreviewJson[]> {
  try {
    return await listPreviews(context)
  } catch (error) {
    if (hasCode(error, 'managers-outdated') || hasCode(error, 'api-error')) return []
    throw error
  }
}

function timeLeft({ clock }: CliContext, preview: PreviewJson | undefined): string {
  if (preview === undefined) return ''
  const leftMs = Date.parse(preview.ExpiresAt) - clock.nowMs()
  return leftMs > 0 ? `in ${humanDuration(leftMs).toLowerCase()}` : 'expired'
}
