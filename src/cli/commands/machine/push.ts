import type { PushedImageJson } from '../../../api/engine/pushed-image-json.ts'
import { humanDuration } from '../../../base/duration.ts'
import { humanSize } from '../../../base/human-size.ts'
import { ApiClient } from '../../../client/api-client.ts'
import { hostVariable } from '../../../client/resolve-endpoint.ts'
import { chooseTarget } from '../../../machine/push/choose-target.ts'
import { listImages, pushImage, requestImageApi, waitForCopies } from '../../../machine/push/push-image.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'

const TO_FLAG = text("Context or address of one of the cluster's managers (default: the only context of a cluster)")
const COLUMNS = [
  ['REPOSITORY', 'Repository'],
  ['TAG', 'Tag'],
  ['DIGEST', 'Digest'],
  ['PLATFORM', 'Platform'],
  ['PUSHED', 'Pushed'],
  ['SIZE', 'Size'],
  ['STORED ON', 'StoredOn'],
] as const

export const MACHINE_PUSH = command({
  usage: '[OPTIONS] IMAGE [IMAGE...]',
  examples: ['shoal machine push web:1.0.0', 'shoal machine push --to staging web:1.0.0'],
  words: [1],
  flags: { to: TO_FLAG },
  run: async (context, { flags, words }) => {
    const { clock, signal, stderr } = context
    const target = await connect(context, flags.to)
    const onLayer = (digest: string, bytes: number): void =>
      print(context, `${shortDigest(digest)}: sent ${size(bytes)}`)
    for (const word of words) {
      const pushed = await pushImage(word, { source: context.api(), target, signal, onLayer })
      print(context, `${pushed.name}: sent ${pushed.sentLayers} of ${pushed.layers} layers, ${size(pushed.sentBytes)}`)
      for (const warning of pushed.Warnings) printError({ stderr }, `Warning: ${warning}`)
      const managers = await waitForCopies(pushed.Digest, { target, clock, signal })
      print(context, `${pushed.name}@${pushed.Digest} is stored on ${storedOn(managers)}`)
      for (const { Hostname, Ready } of managers.filter(({ Stored }) => !Stored))
        stderr.write(
          Ready
            ? `Warning: manager ${Hostname} has no copy yet and keeps trying; its daemon's log has the reason\n`
            : `Warning: manager ${Hostname} is down; it copies the image when it is back\n`,
        )
    }
  },
})

export const MACHINE_IMAGES = command({
  usage: '[OPTIONS]',
  examples: ['shoal machine images'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP), 'no-trunc': toggle("Don't truncate digests"), to: TO_FLAG },
  run: async (context, { flags }) => {
    // Unlike `push`, this needs no source daemon, so a host from -H or the environment is taken as the manager.
    const hasExplicitHost = (context.connection?.host ?? hostVariable(context.environment)) !== undefined
    const target = await connect(context, flags.to ?? (hasExplicitHost ? 'default' : undefined))
    const images = await listImages(target, context.signal)
    const rows = images.toReversed().map(image => ({
      Repository: image.Repository,
      Tag: image.Superseded ? `${image.Tag} (earlier)` : image.Tag,
      Digest: flags['no-trunc'] ? image.Digest : shortDigest(image.Digest),
      Platform: image.Platform,
      Pushed: `${humanDuration(context.clock.nowMs() - Date.parse(image.PushedAt))} ago`,
      Size: size(image.Size),
      StoredOn: storedOn(image.Managers),
    }))
    print(context, renderList({ columns: COLUMNS, rows }, flags))
  },
})

export const MACHINE_RMI = command({
  usage: '[OPTIONS] IMAGE [IMAGE...]',
  examples: ['shoal machine rmi web:1.0.0'],
  words: [1],
  flags: { force: toggle('Remove an image even if services use it', { short: 'f' }), to: TO_FLAG },
  run: async (context, { flags, words }) => {
    const target = await connect(context, flags.to)
    const request = { query: { force: flags.force }, signal: context.signal }
    for (const word of words) {
      const path = `/swarm/images/${encodeURIComponent(word)}` as const
      const { Removed } = await requestImageApi(target, 'DELETE', path, request)
      for (const name of Removed) print(context, `Removed: ${name}`)
    }
  },
})

async function connect(context: CliContext, to: string | undefined): Promise<ApiClient> {
  return new ApiClient(await chooseTarget(to, context))
}

function storedOn(managers: PushedImageJson['Managers']): string {
  const holders = managers.filter(({ Stored }) => Stored)
  return holders.map(({ Hostname, Ready }) => (Ready ? Hostname : `${Hostname} (down)`)).join(', ') || 'no manager'
}

function shortDigest(digest: string): string {
  return digest.slice('sha256:'.length).slice(0, 12)
}

function size(bytes: number): string {
  return humanSize(bytes, 3)
}
