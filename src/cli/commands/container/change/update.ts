import { printError } from '../../../cli-context.ts'
import { command } from '../../../command/command.ts'
import { size, text } from '../../../command/flag.ts'
import { forEach } from '../../../command/for-each.ts'
import { badUsage } from '../../../command/parse.ts'
import { restartPolicyOf } from '../../../container/lifecycle.ts'
import { containerPath } from '../../../container/container-path.ts'
import { RESOURCE_FLAGS, resourcesOf } from '../../../container/resources.ts'

export const CONTAINER_UPDATE = command({
  usage: '[OPTIONS] CONTAINER [CONTAINER...]',
  examples: ['shoal update --cpus 1.5 web', 'shoal update --restart unless-stopped web db'],
  words: [1],
  flags: {
    ...RESOURCE_FLAGS,
    'kernel-memory': size('Accepted for compatibility: Linux no longer has this limit', { isHidden: true }),
    restart: text('Restart policy: no, always, unless-stopped or on-failure[:MAX_RETRIES] (default no)'),
  },
  run: async (context, { words, flags, given }) => {
    if (given.size === 0) throw badUsage('nothing to change: give at least one flag, such as --memory 512m')
    const body = {
      ...resourcesOf(flags),
      ...(flags.restart === undefined ? {} : { RestartPolicy: restartPolicyOf(flags.restart) }),
    }
    await forEach(context, words, async name => {
      const { Warnings: warnings } = await context.api().post(`${containerPath(name)}/update`, body)
      for (const warning of warnings ?? []) printError(context, `WARNING: ${warning}`)
      return name
    })
  },
})

export const CONTAINER_RENAME = command({
  usage: 'CONTAINER NEW_NAME',
  examples: ['shoal rename web web-old'],
  words: [2, 2],
  flags: {},
  run: async (context, { words: [name = '', to = ''] }) => {
    await context.api().post(`${containerPath(name)}/rename`, undefined, { name: to })
  },
})
