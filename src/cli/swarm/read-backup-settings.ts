import type { Readable } from 'node:stream'
import { decodeSettings } from '../../api/swarm/volume/backup-settings.ts'
import type { CliContext } from '../cli-context.ts'
import { badUsage } from '../command/parse.ts'
import { openFile } from '../files.ts'

const SETTINGS_FILE_BYTES_MAX = 128 * 1024

/** Reads the settings or the passphrase of a backup repository. @param path a file, or `-` for standard input */
export async function readSettingsFile(context: CliContext, path: string): Promise<string> {
  const stream: Readable = path === '-' ? context.stdin : await openFile(path)
  let bytes = Buffer.alloc(0)
  for await (const chunk of stream) {
    bytes = Buffer.concat([bytes, Buffer.from(chunk as Buffer)])
    if (bytes.length > SETTINGS_FILE_BYTES_MAX) throw badUsage(`${path} is too large for settings or a passphrase`)
  }
  return decodeSettings(bytes)
}
