import type { PreviewJson } from '../../../features/previews/model.ts'
import { previewStack } from '../../../api/swarm/labels/preview.ts'
import { printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { warnIfFollowed } from '../../../features/follow/cli/follow-api.ts'
import { removeStack } from '../../stack/remove-stack.ts'
import { listPreviews } from '../../../features/previews/cli/preview-api.ts'

export const STACK_REMOVE = command({
  usage: '[OPTIONS] STACK [STACK...]',
  examples: ['shoal stack rm shop', 'shoal stack rm --preview pr-42 shop'],
  words: [1],
  flags: {
    detach: toggle('Exit immediately instead of waiting until all tasks are removed (default true)', {
      short: 'd',
      initial: true,
    }),
    preview: text('Remove only the preview of this name, as given to shoal up, with its data', { value: 'name' }),
  },
  run: async (context, { words, flags }) =>
    forEach(context, words, async name => {
      const preview = flags.preview?.trim()
      const stack = preview === undefined ? name : previewStack(name, preview)
      const isRequestedPreview = ({ Of, Name }: PreviewJson): boolean => Of === name && Name === preview
      if (preview === undefined || (await listPreviews(context)).some(isRequestedPreview))
        await removeStack(context, stack, !flags.detach)
      else printError(context, `The stack ${name} has no preview "${preview}"`)
      await warnIfFollowed(context, stack)
      return undefined
    }),
})
