import { DRIVER_NAMES } from '../../../machine/drivers/driver-table.ts'
import type { DriverOptions } from '../../../machine/drivers/driver.ts'
import { text, texts, type FlagValues } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'

export const DRIVER_FLAGS = {
  driver: text(`Provider of the machines: ${DRIVER_NAMES.join(', ')} (default ssh: hosts that exist)`, { short: 'd' }),
  'driver-opt': texts('Option of the driver: NAME=VALUE'),
  region: text("Region or zone, by the provider's name"),
}

export function driverOptions(
  flags: FlagValues<typeof DRIVER_FLAGS> & { readonly size?: string | undefined; readonly image?: string | undefined },
): DriverOptions {
  const { region, size, image } = flags
  const named = Object.entries({ region, size, image }).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  )
  return Object.fromEntries([...flags['driver-opt'].map(option => pairOf('driver-opt', option)), ...named])
}

export function pairOf(flag: string, text: string): readonly [string, string] {
  const at = text.indexOf('=')
  if (at < 1) throw badUsage(`--${flag} "${text}" is not NAME=VALUE`)
  return [text.slice(0, at), text.slice(at + 1)]
}
