# Wants more than it may have.
name: greedy
resources: {cpu: 1, ram: 32MB}
processes: [{name: grow, cmdline: dd if=/dev/zero of=/dev/null bs=256M count=1 iflag=fullblock}]
