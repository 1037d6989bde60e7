pin "application"
pin "chart", preload: false
pin "notes"
