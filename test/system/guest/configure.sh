#!/bin/sh
# Writes the guest's settings into its root, which is the working directory.
# The host is 192.0.2.1 and the guest 192.0.2.2. Pods are in 198.51.100.0/24, Services in 203.0.113.0/24.
set -eu
file() { mkdir -p "$(dirname "$1")"; cat > "$1"; }
service() { printf '[Unit]\nAfter=containerd.service\n[Service]\nExecStart=/usr/local/bin/%s\n' "$*" | file "etc/systemd/system/$1.service"; }

echo node | file etc/hostname
printf '127.0.0.1 localhost\n192.0.2.2 node\n' | file etc/hosts
printf '[Match]\nName=eth0\n[Network]\nAddress=192.0.2.2/24\nGateway=192.0.2.1\n' | file etc/systemd/network/eth0.network
echo br_netfilter | file etc/modules-load.d/pods.conf
echo net.ipv4.ip_forward=1 | file etc/sysctl.d/pods.conf

# Each engine loads the archive when it starts, and gets the image's files in place of the archive's layer.
file usr/local/bin/load-image <<'END'
store=$1; shift; "$@" /image.tar
find "$store" -maxdepth 5 -name placeholder -printf '%h\n' | xargs -rn1 mount --bind /image
END
printf '[Service]\nExecStartPost=sh -e /usr/local/bin/load-image /var/lib/docker docker load -i\n' |
  file etc/systemd/system/docker.service.d/image.conf
printf '[Service]\nExecStartPost=sh -e /usr/local/bin/load-image /var/lib/containerd ctr -n k8s.io images import\n' |
  file etc/systemd/system/containerd.service.d/image.conf

printf '[Socket]\nListenStream=2375\n' | file etc/systemd/system/docker.socket.d/tcp.conf
systemctl --quiet --root=. enable systemd-networkd
systemctl --quiet --root=. mask systemd-networkd-wait-online timers.target getty.target
rm etc/systemd/system/multi-user.target.wants/docker.service

# Each exec probe starts the runtime, and crun starts faster than runc.
file etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause"
cni.bin_dir = "/usr/lib/cni"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = { BinaryName = "crun", SystemdCgroup = true }
END
file etc/cni/net.d/pods.conf <<END
{ "cniVersion": "1.0.0", "name": "pods", "type": "bridge", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "198.51.100.0/24" } }
END
file etc/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
cgroupDriver: systemd
clusterDNS: [192.0.2.1]
clusterDomain: cluster.local
END
service kubelet --kubeconfig /etc/kubeconfig --config /etc/kubelet.yaml --housekeeping-interval 10m
service kube-proxy --kubeconfig /etc/kubeconfig
