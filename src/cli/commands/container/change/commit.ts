import { print } from '../../../cli-context.ts'
import { command } from '../../../command/command.ts'
import { text, texts, toggle } from '../../../command/flag.ts'

export const CONTAINER_COMMIT = command({
  usage: '[OPTIONS] CONTAINER [REPOSITORY[:TAG]]',
  examples: ["shoal commit -m 'Add debugging tools' web web:debug"],
  words: [1, 2],
  flags: {
    author: text("Author of the image, such as 'Ada <ada@example.com>'", { short: 'a' }),
    change: texts('Dockerfile instruction to apply to the image, such as \'CMD ["sh"]\'', { short: 'c' }),
    message: text("Commit message for the image's history", { short: 'm' }),
    pause: toggle('Pause the container during the commit (default true)', { short: 'p', initial: true }),
  },
  run: async (context, { words: [name = '', reference = ''], flags }) => {
    // A colon before the last slash belongs to the registry's port.
    const [, repo, tag] = /^(.*?)(?::([^:/]*))?$/.exec(reference) ?? []
    const made = await context.api().post('/commit', undefined, {
      container: name.replace(/^\//, ''),
      repo,
      tag,
      author: flags.author,
      changes: flags.change,
      comment: flags.message,
      pause: flags.pause,
    })
    print(context, made.Id)
  },
})
