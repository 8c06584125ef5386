# The examples of the fields that a job cannot have.
artifacts: [{source: ./dist}]
processes: [{name: web, cmdline: ./serve}]
