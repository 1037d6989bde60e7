import { pipeline } from 'node:stream/promises'
import { parseReference } from '../../../api/engine/image-reference.ts'
import { command } from '../../command/command.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { openFile, writeAtomically } from '../../files.ts'
import { printProgress } from '../../output/progress-lines.ts'
import { platformQuery } from '../../registry/platform-query.ts'

export const IMAGE_LOAD = command({
  usage: '[OPTIONS]',
  examples: ['shoal load -i images.tar'],
  words: [0, 0],
  flags: {
    input: text('Read this tar archive instead of standard input', { short: 'i' }),
    platform: text('Load only the image for this platform, such as linux/arm64'),
    quiet: toggle('Do not show progress', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const { input = '-' } = flags
    if (input === '-' && context.stdin.isTTY === true)
      throw badUsage('standard input is a terminal; name an archive with -i, or redirect one')
    const stream = await context.api().stream('POST', '/images/load', {
      query: {
        quiet: flags.quiet || context.stdout.isTTY !== true ? 1 : 0,
        platform: platformQuery(flags.platform),
      },
      body: input === '-' ? context.stdin : await openFile(input),
      signal: context.signal,
    })
    await printProgress(context, stream)
  },
})

export const IMAGE_IMPORT = command({
  usage: '[OPTIONS] FILE|URL|- [NAME[:TAG]]',
  examples: ['shoal import web.tar web:imported'],
  words: [1, 2],
  flags: {
    change: texts('Dockerfile instruction to apply to the image, such as \'CMD ["sh"]\'', { short: 'c' }),
    message: text("Commit message for the image's history", { short: 'm' }),
    platform: text('Platform of the new image, such as linux/arm64'),
  },
  run: async (context, { words: [file = '', name], flags }) => {
    if (name !== undefined) parseReference(name)
    const isUrl = /^https?:\/\//.test(file)
    const stream = await context.api().stream('POST', '/images/create', {
      query: {
        fromSrc: isUrl ? file : '-',
        repo: name,
        message: flags.message,
        platform: (flags.platform ?? context.environment['DOCKER_DEFAULT_PLATFORM'])?.toLowerCase(),
        changes: flags.change,
      },
      ...(isUrl ? {} : { body: file === '-' ? context.stdin : await openFile(file) }),
      signal: context.signal,
    })
    await printProgress(context, stream)
  },
})

export const IMAGE_SAVE = command({
  usage: '[OPTIONS] IMAGE [IMAGE...]',
  examples: ['shoal save -o images.tar busybox postgres:17'],
  words: [1],
  flags: {
    output: text('Write to this file instead of standard output', { short: 'o' }),
    platform: text('Save only the image for this platform, such as linux/arm64'),
  },
  run: async (context, { words, flags }) => {
    const { output } = flags
    if (output === undefined && context.stdout.isTTY === true)
      throw badUsage('refusing to write an archive to a terminal; use -o or redirect')
    const { signal } = context
    const query = { names: words, platform: platformQuery(flags.platform) }
    const stream = await context.api().stream('GET', '/images/get', { query, signal })
    if (output === undefined) await pipeline(stream, context.stdout, { end: false, signal })
    else await writeAtomically(stream, output, signal)
  },
})
