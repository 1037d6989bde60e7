import { writeStack } from '../../../compose/load/write-stack.ts'
import { print, printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle, unsupported } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { withImageNames } from '../../stack/project.ts'
import { FOLDER_FLAGS, loadFolder } from './folder-stack.ts'

export const COMPOSE_CONFIG = command({
  usage: '[OPTIONS]',
  examples: ['shoal compose config', 'shoal compose -f compose.prod.yaml config --services'],
  words: [0, 0],
  flags: {
    ...FOLDER_FLAGS,
    ...unsupported({
      'environment variables': 'with --no-interpolate, the output shows where variables are used',
      'resolve-image-digests lock-image-digests': 'shoal compose images shows the deployed digests',
      hash: 'shoal up --dry-run shows what has changed',
      'output/o': 'redirect the output with > FILE',
      'models profiles no-consistency no-env-resolution no-normalize no-path-resolution':
        'docker compose config does that, and needs no daemon',
    }),
    format: text('Output format: yaml or json (default yaml)'),
    networks: toggle('Only print the names of networks'),
    'no-interpolate': toggle('Do not replace variables'),
    images: toggle('Only print the names of images'),
    quiet: toggle('Only check the files', { short: 'q' }),
    services: toggle('Only print the names of services'),
    volumes: toggle('Only print the names of volumes'),
  },
  run: async (context, { flags }) => {
    const { format = 'yaml', 'no-interpolate': hasVariables } = flags
    if (format !== 'yaml' && format !== 'json') throw badUsage('--format takes yaml or json')
    const { stack, model } = await loadFolder(context, flags, { keepsVariables: hasVariables })
    for (const warning of model.warnings) printError(context, warning)
    const images = Object.values(withImageNames(stack, model).services).map(({ image = '' }) => image)
    if (flags.quiet) return
    if (flags.services) print(context, Object.keys(model.services).join('\n'))
    else if (flags.volumes) print(context, Object.keys(model.volumes).join('\n'))
    else if (flags.images) print(context, [...new Set(images)].join('\n'))
    else if (flags.networks)
      print(
        context,
        [
          ...new Set(Object.values(model.services).flatMap(({ networks = { default: {} } }) => Object.keys(networks))),
        ].join('\n'),
      )
    else context.stdout.write(writeStack({ ...model, name: stack }, { hasVariables, asJson: format === 'json' }))
  },
})
