import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { createGzip } from 'node:zlib'
import { pluginName } from '../../../api/engine/plugin-json.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { packPath } from '../../copy/pack-path.ts'
import { printProgress } from '../../output/progress-lines.ts'
import { refuseContentTrust, TRUST_FLAGS } from '../../registry/content-trust.ts'
import { encodeCredentials } from '../../registry/credential-store.ts'
import { storedCredentials } from '../../registry/pull-image.ts'
import { pluginPath } from './plugin-path.ts'

export const PLUGIN_CREATE = command({
  usage: '[OPTIONS] PLUGIN PLUGIN-DATA-DIR',
  examples: ['shoal plugin create registry.example.com/plugins/disks:1.0.0 ./plugin'],
  words: [2, 2],
  flags: { compress: toggle('Compress the folder with gzip for the upload') },
  run: async (context, { words: [name = '', folder = ''], flags }) => {
    const missing = ['config.json', 'rootfs'].find(part => !existsSync(join(folder, part)))
    if (missing !== undefined) throw badUsage(`${join(folder, missing)} does not exist`)
    const tar = packPath(folder, { name: '.', isFollowed: true })
    // The callback can ignore errors: `pipeline` destroys the gzip stream with the error, which fails the request.
    const body = flags.compress ? pipeline(tar, createGzip(), () => undefined) : tar
    await context.api().post('/plugins/create', body, { name })
    print(context, name)
  },
})

export const PLUGIN_PUSH = command({
  usage: '[OPTIONS] PLUGIN[:TAG]',
  examples: ['shoal plugin push registry.example.com/plugins/disks:1.0.0'],
  words: [1, 1],
  flags: TRUST_FLAGS,
  run: async (context, { words: [name = ''], flags, given }) => {
    refuseContentTrust(context, flags['disable-content-trust'], given)
    const stream = await context.api().stream('POST', `${pluginPath(pluginName(name))}/push`, {
      headers: { 'x-registry-auth': encodeCredentials(await storedCredentials(context, name)) },
      signal: context.signal,
    })
    await printProgress(context, stream)
  },
})
