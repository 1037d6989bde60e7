import { parseReference } from '../../../api/engine/image-reference.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { printProgress } from '../../output/progress-lines.ts'
import { refuseContentTrust, TRUST_FLAGS } from '../../registry/content-trust.ts'
import { encodeCredentials } from '../../registry/credential-store.ts'
import { platformQuery } from '../../registry/platform-query.ts'
import { fullName, pullImage, storedCredentials } from '../../registry/pull-image.ts'
import { imagePath } from './image-path.ts'

export const IMAGE_PULL = command({
  usage: '[OPTIONS] NAME[:TAG|@DIGEST]',
  examples: ['shoal pull postgres:17', 'shoal pull --platform linux/arm64 busybox'],
  words: [1, 1],
  flags: {
    'all-tags': toggle('Download all tags of the repository', { short: 'a' }),
    ...TRUST_FLAGS,
    platform: text('Platform of the image, such as linux/arm64'),
    quiet: toggle('Do not show progress, only print the image name', { short: 'q' }),
  },
  run: async (context, { words: [image = ''], flags, given }) => {
    refuseContentTrust(context, flags['disable-content-trust'], given)
    const { tag, digest } = parseReference(image)
    const isBareName = tag === undefined && digest === undefined
    if (flags['all-tags'] && !isBareName) throw badUsage("tag can't be used with --all-tags/-a")
    if (!flags['all-tags'] && isBareName && !flags.quiet) print(context, 'Using default tag: latest')
    await pullImage(context, image, {
      allTags: flags['all-tags'],
      platform: flags.platform ?? context.environment['DOCKER_DEFAULT_PLATFORM'],
      isQuiet: flags.quiet,
    })
    print(context, flags['all-tags'] ? parseReference(image).repository : fullName(image))
  },
})

export const IMAGE_PUSH = command({
  usage: '[OPTIONS] NAME[:TAG]',
  examples: ['shoal push registry.example.com/shop/web:1.0.0'],
  words: [1, 1],
  flags: {
    'all-tags': toggle('Upload all tags of the repository', { short: 'a' }),
    ...TRUST_FLAGS,
    platform: text('Upload only the image for this platform, such as linux/arm64'),
    quiet: toggle('Do not show progress, only print the image name', { short: 'q' }),
  },
  run: async (context, { words: [image = ''], flags, given }) => {
    refuseContentTrust(context, flags['disable-content-trust'], given)
    const { repository, tag, digest } = parseReference(image)
    const isAll = flags['all-tags']
    if (isAll && tag !== undefined) throw badUsage("tag can't be used with --all-tags/-a")
    if (digest !== undefined) throw badUsage('cannot push a digest reference; name the image by a tag')
    if (!isAll && tag === undefined && !flags.quiet) print(context, 'Using default tag: latest')
    const stream = await context.api().stream('POST', `${imagePath(repository)}/push`, {
      query: { tag: isAll ? undefined : (tag ?? 'latest'), platform: platformQuery(flags.platform) },
      headers: { 'x-registry-auth': encodeCredentials(await storedCredentials(context, image)) },
      signal: context.signal,
    })
    await printProgress(context, stream, { isQuiet: flags.quiet })
    if (flags.quiet) print(context, isAll ? repository : `${repository}:${tag ?? 'latest'}`)
  },
})
