import { ShoalError } from '../../../base/errors.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { requireStackApi, stackPath } from '../../stack/stack-services.ts'
import { loadForCommand, STACK_FILE_FLAGS } from '../../stack/load-for-command.ts'
import { writeStack } from '../../../compose/load/write-stack.ts'
import { revisionNumber } from './stack-input.ts'

export const STACK_CONFIG = command({
  usage: '[OPTIONS] [STACK [REVISION]]',
  examples: [
    'shoal stack config -c compose.yaml -c compose.prod.yaml',
    'shoal stack config shop 3  # the file of revision 3',
  ],
  words: [0, 2],
  flags: {
    ...STACK_FILE_FLAGS,
    'skip-interpolation': toggle('Do not replace variables such as ${NAME}'),
    running: toggle('Make the file from the running specs of STACK, however it was deployed'),
  },
  run: async (context, { words, flags }) => {
    const [name, revision] = words
    if (flags.running) {
      if (name === undefined || revision !== undefined || flags['compose-file'].length > 0)
        throw new ShoalError('invalid-argument', 'bad-flag', '--running needs a stack name, and no revision or file')
      await requireStackApi(context)
      context.stdout.write((await context.api().get(stackPath(name, 'file'))).File)
      return
    }
    if (name === undefined || flags['compose-file'].length > 0) {
      const hasVariables = flags['skip-interpolation']
      const model = await loadForCommand(context, flags, { keepsVariables: hasVariables, omitsData: true })
      context.stdout.write(writeStack(model, { hasVariables }))
      return
    }
    const wanted = revisionNumber(revision)
    await requireStackApi(context)
    const revisions = await context.api().get(stackPath(name, 'revisions'))
    const found = revisions.find(({ Number: number }) => wanted === undefined || number === wanted)
    if (found === undefined || found.File === '') {
      const which = wanted === undefined ? 'the newest revision' : `revision ${wanted}`
      throw new ShoalError('not-found', 'no-such-revision', `there is no stack file for ${which} of ${name}`)
    }
    context.stdout.write(`${found.File.trimEnd()}\n`)
  },
})
