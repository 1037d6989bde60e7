/** Protocol version of agent/monitor. Keep it equal to PROTOCOL in monitor.h (D-287). */
export const MONITOR_PROTOCOL = 14
