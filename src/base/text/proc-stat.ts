/** Parses /proc/PID/stat; see proc_pid_stat(5). */
export function parseProcStat(text: string) {
  // The command's name, which precedes these fields, may contain spaces and parentheses.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  return {
    state: fields[0] ?? '',
    parent: Number(fields[1]),
    session: Number(fields[3]),
    foregroundGroup: Number(fields[5]),
    flags: Number(fields[6]),
    cpuTicks: Number(fields[11]) + Number(fields[12]),
    startTicks: Number(fields[19]),
  }
}
